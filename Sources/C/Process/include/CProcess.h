// Calls about processes that Swift cannot make: fork(2) is unavailable there, and syscall(2) is variadic.

#ifndef GRAPEVINE_CPROCESS_H
#define GRAPEVINE_CPROCESS_H

/// Copies a process that has one thread. The copy has a session of its own and is not the caller's child, so neither the signals of
/// a terminal nor the caller's wait(2) concern it.
///
/// Returns 0 in the copy; in the caller 1, or a negated error number.
int gv_fork_detached(void);

/// Returns a descriptor that becomes readable when the calling process ends, and that no program inherits. Returns -1 where the
/// system has none: pidfd_open(2) needs Linux 5.3.
int gv_open_own_process(void);

#endif
