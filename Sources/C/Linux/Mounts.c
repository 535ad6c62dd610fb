// Where a file is mounted; see StateFilePlace.swift.

#include "CLinux.h"

#ifdef __linux__
#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

// `struct statx` of statx(2), which not all C libraries declare. The constants are those of linux/stat.h, linux/magic.h and
// asm-generic/fcntl.h.
struct gv_statx {
  uint32_t mask, block_size;
  uint64_t attributes, before_birth[8];
  int64_t birth_seconds;
  uint32_t birth_nanoseconds, rest[41];
};
enum { GV_BTIME = 0x800, GV_MOUNT_ROOT = 0x2000, GV_OVERLAYFS = 0x794c7630, GV_OFD_GETLK = 36, GV_OFD_SETLK = 37 };

int gv_is_mount_point(const char *path) {
  struct gv_statx status = {0};
  return syscall(SYS_statx, AT_FDCWD, path, 0, 0, &status) == 0 && (status.attributes & GV_MOUNT_ROOT);
}

int64_t gv_overlay_birth(const char *path) {
  struct statfs system;
  struct gv_statx status = {0};
  if (statfs(path, &system) != 0 || system.f_type != GV_OVERLAYFS) return 0;
  if (syscall(SYS_statx, AT_FDCWD, path, 0, GV_BTIME, &status) != 0 || !(status.mask & GV_BTIME)) return 0;
  return status.birth_seconds * 1000000000 + status.birth_nanoseconds;
}

// The locks belong to the open file description,
// so SQLite's own unlocking leaves them (fcntl(2)).
int gv_lock_folder(int file, uint64_t folder) {
  const int64_t first = (int64_t)1 << 61, own = first + 1 + (int64_t)(folder % (uint64_t)first);
  struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = own, .l_len = 1};
  struct flock below = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = first, .l_len = own - first};
  struct flock above = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = own + 1, .l_len = 0};
  if (fcntl(file, GV_OFD_SETLK, &lock) != 0) return 0;
  if (fcntl(file, GV_OFD_GETLK, &below) == 0 && below.l_type != F_UNLCK) return 1;
  return fcntl(file, GV_OFD_GETLK, &above) == 0 && above.l_type != F_UNLCK;
}

void gv_unlock_folder(int file) {
  struct flock all = {.l_type = F_UNLCK, .l_whence = SEEK_SET};
  fcntl(file, GV_OFD_SETLK, &all);
}
#endif
