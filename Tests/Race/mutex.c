// Shows ThreadSanitizer the contended paths of Swift's Mutex on Linux; Scripts/race links it with --wrap.
//
// These paths are in the runtime library, which is not instrumented, and pass the lock on through the kernel. Without
// the annotations, each access under a contended lock is reported as a race.

#include <stdint.h>

#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))
#define LOCK "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define TRY_LOCK "$s15Synchronization12_MutexHandleV12_tryLockSlowSbyF"
#define UNLOCK "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"

void __tsan_acquire(void *address);
void __tsan_release(void *address);

SWIFT void real_lock(uint32_t thread, SELF void *mutex) __asm__("__real_" LOCK);
SWIFT _Bool real_try_lock(SELF void *mutex) __asm__("__real_" TRY_LOCK);
SWIFT void real_unlock(SELF void *mutex) __asm__("__real_" UNLOCK);
SWIFT void wrap_lock(uint32_t thread, SELF void *mutex) __asm__("__wrap_" LOCK);
SWIFT _Bool wrap_try_lock(SELF void *mutex) __asm__("__wrap_" TRY_LOCK);
SWIFT void wrap_unlock(SELF void *mutex) __asm__("__wrap_" UNLOCK);

SWIFT void wrap_lock(uint32_t thread, SELF void *mutex) {
  real_lock(thread, mutex);
  __tsan_acquire(mutex);
}

SWIFT _Bool wrap_try_lock(SELF void *mutex) {
  _Bool is_locked = real_try_lock(mutex);
  if (is_locked) __tsan_acquire(mutex);
  return is_locked;
}

SWIFT void wrap_unlock(SELF void *mutex) {
  __tsan_release(mutex);
  real_unlock(mutex);
}
