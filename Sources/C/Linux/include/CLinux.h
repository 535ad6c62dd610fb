// Linux calls that Swift's C library modules do not show: batches of messages, epoll, eventfd, segments.
//
// This header must not define _GNU_SOURCE: it would change types that the Glibc module has already defined. Every
// function that can fail returns minus the error number, so that callers never read errno.

#ifndef CLINUX_H
#define CLINUX_H

#ifdef __linux__

#include <stddef.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

/// One message of a batch; the layout of `struct mmsghdr`, which needs _GNU_SOURCE.
typedef struct {
  struct msghdr header;
  /// The bytes that the kernel moved for this message.
  unsigned int length;
} gv_message;

/// Whether a file is the root of a mount, which Linux reports since 5.8: 1 or 0.
int gv_is_mount_point(const char *path);

/// The nanoseconds from 1970 to the creation of a file of an overlay filesystem; 0 for other files.
int64_t gv_overlay_birth(const char *path);

/// Locks the byte of a file that stands for a folder. Whether the byte of another folder is locked: 1 or 0.
int gv_lock_folder(int file, uint64_t folder);

/// Releases the lock of gv_lock_folder().
void gv_unlock_folder(int file);

/// Sends up to `count` messages; returns how many the kernel took, or minus the error of the first.
int gv_send_messages(int socket, gv_message *messages, unsigned int count, int flags);

/// Receives up to `count` messages; returns how many came, or minus an error number.
int gv_receive_messages(int socket, gv_message *messages, unsigned int count, int flags);

/// The bytes of control data that `gv_segment_set` needs.
size_t gv_segment_space(void);

/// Makes the kernel cut the message into datagrams of `size` bytes; `control` holds gv_segment_space() bytes.
void gv_segment_set(struct msghdr *header, void *control, uint16_t size);

/// Whether the kernel knows UDP_SEGMENT: 1 or 0.
int gv_segment_supported(int socket);

/// Has trains of equal datagrams arrive as one message (UDP_GRO, Linux 5.0). Whether the kernel can: 1 or 0.
int gv_train_take(int socket);

/// The bytes of control data with which the kernel describes a train.
size_t gv_train_space(void);

/// Makes room for that before a message is received; `control` holds gv_train_space() bytes.
void gv_train_prepare(struct msghdr *header, void *control);

/// The length of each datagram but the last of a received train; 0 for a message that is one datagram.
unsigned int gv_train_segment(struct msghdr *header);

/// The datagrams that the kernel dropped because the socket's receive queue was full; 0 when it does not say.
uint32_t gv_receive_drops(int socket);

/// Has the C library give back freed memory of 128 KiB and more. Else glibc keeps as much as the largest piece that was ever
/// freed (mallopt(3), M_MMAP_THRESHOLD).
void gv_give_back_memory(void);

/// Waits for events at most `nanoseconds`, or without limit when negative (epoll_pwait2, Linux 5.11).
///
/// Returns the number of events or minus an error number; -ENOSYS on an older kernel.
int gv_epoll_wait(int epoll, struct epoll_event *events, int count, int64_t nanoseconds);

/// Opens a socket that no child inherits (SOCK_CLOEXEC); minus an error number.
int gv_socket(int family, int type);

/// Takes a connection that waits, which no child inherits (accept4); minus an error number.
int gv_accept(int listener, struct sockaddr *address, socklen_t *length);

/// Puts the file of `descriptor` in the place of the one of `place`, which is closed (dup3); 0 or minus an error number.
int gv_replace(int descriptor, int place);

/// Opens a pipe that no child inherits (pipe2); 0 or minus an error number.
int gv_pipe(int ends[2]);

/// Names the calling thread, for debuggers and /proc; at most 15 bytes.
void gv_thread_name(const char *name);

/// Opens the file at a path, or the link itself, with no right but to examine it (O_PATH); minus an error number.
int gv_open_place(const char *path);

/// Sets the mode of a file that `gv_open_place` opened, and its group unless that is negative; 0 or minus an error
/// number.
int gv_change_rights(int place, uint32_t mode, int64_t group);

/// The id that stands for all users, or groups, that are not mapped into this process's user namespace.
///
/// `map` is /proc/self/uid_map or gid_map, `overflow` the file of the id. Minus an error number when all are mapped.
int64_t gv_overflow_id(const char *map, const char *overflow);

/// Receives one SRV record (RFC 2782), with its numbers in host order.
typedef void (*gv_service_record_found)(
    void *context, uint16_t priority, uint16_t weight, uint16_t port, const char *host);

/// Asks the machine's name servers for the SRV records of a name, which may block for seconds, and reports each of them.
///
/// Returns 0, or a negative number for `gv_service_fault`. With a port, a server there on 127.0.0.1 is asked instead, for
/// tests.
int gv_service_records(const char *name, uint16_t port, gv_service_record_found found, void *context);

/// Has the calling thread look names up as they are, without search domains (resolv.conf(5), search); returns what
/// `gv_restore_search_domains` needs.
unsigned long gv_skip_search_domains(void);

/// Ends the effect of `gv_skip_search_domains`.
void gv_restore_search_domains(unsigned long options);

/// The meaning of a negative number from `gv_service_records`.
const char *gv_service_fault(int fault);

/// The user of the process at the other end of a Unix socket (SO_PEERCRED); minus an error number.
int64_t gv_peer_user(int socket);

#endif
#endif
