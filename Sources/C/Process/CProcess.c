// See CProcess.h.

#define _GNU_SOURCE
#include "CProcess.h"

#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/syscall.h>
#endif

int gv_fork_detached(void) {
  pid_t child = fork();
  if (child < 0) return -errno;
  if (child == 0) {
    setsid();
    pid_t copy = fork();
    if (copy == 0) return 0;
    _exit(copy < 0 ? errno : 0);
  }
  // With SIGCHLD ignored, waitpid(2) fails with ECHILD once the child has ended.
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
  return WEXITSTATUS(status) == 0 ? 1 : -WEXITSTATUS(status);
}

int gv_open_own_process(void) {
#ifdef SYS_pidfd_open
  return (int)syscall(SYS_pidfd_open, getpid(), 0);
#else
  return -1;
#endif
}
