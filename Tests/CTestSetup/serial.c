// Makes a plain `swift test` run one test at a time, as `--no-parallel` does.
//
// By default, Swift Testing starts all tests at once on one thread for each CPU. Our tests block their thread while they simulate
// a cluster or wait for a program, so the tests with real timers would miss their timeouts.
//
// Swift Testing 6.3 reads this variable once, before it plans the run: see `defaultParallelizationWidth` in its
// Sources/Testing/Support/Serializer.swift. The variable is experimental, so SerialRunTests checks that it still works.

#define _POSIX_C_SOURCE 200809L
#include <stdlib.h>

#include "CTestSetup.h"

__attribute__((constructor)) static void run_tests_one_at_a_time(void) {
  setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0);
}
