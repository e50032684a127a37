/*
 * Preloaded into a server process. Its disk loses unsynced writes when the process is killed, as in
 * a power failure, and fails on demand.
 *
 * Positional writes to files under KONTIKI_DISK (or its alias KONTIKI_DISK_LINK) are held in memory
 * until the file is synced, or until their absence could be observed. KONTIKI_DISK_FAULTS names a
 * file of two 32-bit counters, set by another process: the numbers of upcoming syncs and writes
 * that fail with EIO. Opening a file executes all held writes, or with KONTIKI_DISK_PER_FILE only
 * those of that file, for servers that open files all the time.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))real(#name))
#define DESCRIPTORS 4096

struct held {
  struct held *next;
  off_t position;
  size_t size;
  char bytes[];
};

static struct held *first[DESCRIPTORS], *last[DESCRIPTORS];
/* The error of a failed held write; the file's next sync reports it, as the kernel would. */
static int lost[DESCRIPTORS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic unsigned *faults;
static const char *folder, *by_link, *per_file;

static void *real(const char *name) { return dlsym(RTLD_NEXT, name); }

/* A forked child lacks the thread that may hold the lock, and the held writes are its parent's. */
static void begin_child(void) {
  lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
  memset(first, 0, sizeof first);
  memset(last, 0, sizeof last);
}

__attribute__((constructor)) static void begin(void) {
  pthread_atfork(NULL, NULL, begin_child);
  const char *path = getenv("KONTIKI_DISK_FAULTS");
  folder = getenv("KONTIKI_DISK");
  by_link = getenv("KONTIKI_DISK_LINK");
  per_file = getenv("KONTIKI_DISK_PER_FILE");
  int fd = path == NULL ? -1 : open(path, O_RDWR);
  if (fd < 0) return;
  void *map = mmap(NULL, 8, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (map != MAP_FAILED) faults = map;
}

static int is_below(const char *parent, const char *path) {
  return parent != NULL && strncmp(path, parent, strlen(parent)) == 0;
}

/* Consumes one of the requested failures. */
static int fails(int which) {
  if (faults == NULL) return 0;
  unsigned left = atomic_load(&faults[which]);
  while (left > 0)
    if (atomic_compare_exchange_weak(&faults[which], &left, left - 1)) return 1;
  return 0;
}

static int is_ours(int fd) {
  char link[64], path[4096];
  if (folder == NULL || fd < 0 || fd >= DESCRIPTORS) return 0;
  int length = 0;
  char digits[16];
  for (int rest = fd; length == 0 || rest > 0; rest /= 10) digits[length++] = '0' + rest % 10;
  strcpy(link, "/proc/self/fd/");
  char *end = link + strlen(link);
  while (length > 0) *end++ = digits[--length];
  *end = 0;
  ssize_t size = readlink(link, path, sizeof path - 1);
  if (size <= 0) return 0;
  path[size] = 0;
  return is_below(folder, path);
}

/* Executes a file's held writes; the caller holds the lock. */
static int let_go(int fd) {
  int outcome = 0;
  if (fd < 0 || fd >= DESCRIPTORS) return 0;
  for (struct held *one = first[fd], *next; one != NULL; one = next) {
    next = one->next;
    for (size_t done = 0; done < one->size && outcome == 0;) {
      ssize_t count = REAL(pwrite)(fd, one->bytes + done, one->size - done, one->position + done);
      if (count < 0 && errno != EINTR) {
        outcome = -1;
        lost[fd] = errno;
      }
      if (count > 0) done += count;
    }
    free(one);
  }
  first[fd] = last[fd] = NULL;
  return outcome;
}

static void settle(int fd) {
  pthread_mutex_lock(&lock);
  let_go(fd);
  pthread_mutex_unlock(&lock);
}

/* Writes that were released earlier may also have failed. */
static int settle_for_sync(int fd) {
  pthread_mutex_lock(&lock);
  let_go(fd);
  int error = lost[fd];
  lost[fd] = 0;
  pthread_mutex_unlock(&lock);
  if (error == 0) return 0;
  errno = error;
  return -1;
}

static int is_file(int fd, const struct stat *wanted) {
  struct stat other;
  return fstat(fd, &other) == 0 && other.st_ino == wanted->st_ino && other.st_dev == wanted->st_dev;
}

/* Executes the held writes of all descriptors of a file, or with NULL of all files. */
static void settle_all(const struct stat *wanted) {
  for (int fd = 0; fd < DESCRIPTORS; fd++)
    if (first[fd] != NULL && (wanted == NULL || is_file(fd, wanted))) settle(fd);
}

static void settle_for_open(const char *path) {
  struct stat wanted;
  if (per_file == NULL) settle_all(NULL);
  else if (stat(path, &wanted) == 0) settle_all(&wanted);
}

static void settle_for_read(int fd) {
  struct stat wanted;
  if (fstat(fd, &wanted) == 0) settle_all(&wanted);
}

/* Executes the held writes of all descriptors of `fd`'s file, before it is synced. */
static int settle_file(int fd) {
  struct stat wanted;
  int outcome = 0;
  if (fstat(fd, &wanted) != 0) return -1;
  for (int one = 0; one < DESCRIPTORS; one++) {
    if ((first[one] == NULL && lost[one] == 0) || !is_file(one, &wanted)) continue;
    if (settle_for_sync(one) < 0) outcome = -1;
  }
  return outcome;
}

static ssize_t hold(int fd, const struct iovec *parts, int count, off_t position) {
  size_t size = 0;
  for (int i = 0; i < count; i++) size += parts[i].iov_len;
  if (fails(1)) {
    errno = EIO;
    return -1;
  }
  struct held *one = malloc(sizeof *one + size);
  if (one == NULL) return -1;
  *one = (struct held){.position = position, .size = size};
  char *to = one->bytes;
  for (int i = 0; i < count; i++) to = mempcpy(to, parts[i].iov_base, parts[i].iov_len);
  pthread_mutex_lock(&lock);
  if (last[fd] == NULL) first[fd] = one;
  else last[fd]->next = one;
  last[fd] = one;
  pthread_mutex_unlock(&lock);
  return size;
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t position) {
  if (!is_ours(fd)) return REAL(pwritev)(fd, parts, count, position);
  int flags = fcntl(fd, F_GETFL);
  /* A held copy is not aligned for direct I/O. */
  if ((flags & O_DIRECT) != 0) fcntl(fd, F_SETFL, flags & ~O_DIRECT);
  if ((flags & O_DSYNC) == 0) return hold(fd, parts, count, position);
  /* This descriptor is synchronous: hold nothing, and execute earlier writes first. */
  if (fails(0) || fails(1)) {
    errno = EIO;
    return -1;
  }
  if (settle_file(fd) < 0) return -1;
  return REAL(pwritev)(fd, parts, count, position);
}
ssize_t pwrite(int fd, const void *bytes, size_t size, off_t position) {
  struct iovec part = {(void *)bytes, size};
  return pwritev(fd, &part, 1, position);
}
ssize_t pwrite64(int fd, const void *bytes, size_t size, off_t position) { return pwrite(fd, bytes, size, position); }
ssize_t pwritev64(int fd, const struct iovec *parts, int count, off_t position) {
  return pwritev(fd, parts, count, position);
}

static int sync_file(int fd, int (*sync)(int)) {
  if (!is_ours(fd)) return sync(fd);
  if (fails(0)) {
    errno = EIO;
    return -1;
  }
  return settle_file(fd) < 0 ? -1 : sync(fd);
}
int fdatasync(int fd) { return sync_file(fd, REAL(fdatasync)); }
int fsync(int fd) { return sync_file(fd, REAL(fsync)); }

/* Reading or closing a file first executes its held writes. */
#define SETTLED(type, name, parameters, arguments) \
  type name parameters {                           \
    settle_for_read(fd);                           \
    return REAL(name) arguments;                   \
  }
SETTLED(ssize_t, pread, (int fd, void *to, size_t size, off_t at), (fd, to, size, at))
SETTLED(ssize_t, pread64, (int fd, void *to, size_t size, off_t at), (fd, to, size, at))
SETTLED(ssize_t, preadv, (int fd, const struct iovec *to, int count, off_t at), (fd, to, count, at))
SETTLED(ssize_t, preadv64, (int fd, const struct iovec *to, int count, off_t at), (fd, to, count, at))
SETTLED(int, ftruncate, (int fd, off_t size), (fd, size))
SETTLED(int, ftruncate64, (int fd, off_t size), (fd, size))

/* The next file with this descriptor must inherit neither writes nor errors. */
static void release(int fd) {
  if (fd >= 0 && fd < DESCRIPTORS) settle_for_sync(fd);
}
int close(int fd) {
  release(fd);
  return REAL(close)(fd);
}

/* A file's size includes its held writes, which stay held. */
static long statx_with_held(long (*next)(long, ...), const long *a) {
  struct statx *found = (struct statx *)a[4];
  pthread_mutex_lock(&lock);
  long outcome = next(SYS_statx, a[0], a[1], a[2], a[3], a[4]);
  for (int fd = 0; outcome == 0 && fd < DESCRIPTORS; fd++) {
    if (first[fd] == NULL) continue;
    dev_t device = makedev(found->stx_dev_major, found->stx_dev_minor);
    if (!is_file(fd, &(struct stat){.st_ino = found->stx_ino, .st_dev = device})) continue;
    for (struct held *one = first[fd]; one != NULL; one = one->next)
      if (one->position + one->size > found->stx_size) found->stx_size = one->position + one->size;
  }
  pthread_mutex_unlock(&lock);
  return outcome;
}

/* Node closes and examines files this way. */
long syscall(long number, ...) {
  static long (*next)(long, ...);
  long a[6];
  va_list more;
  va_start(more, number);
  for (int i = 0; i < 6; i++) a[i] = va_arg(more, long);
  va_end(more);
  if (next == NULL) next = REAL(syscall);
  if (number == SYS_statx) return statx_with_held(next, a);
  if (number == SYS_close) release((int)a[0]);
  return next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

/* The object store names its files through an open directory, as /proc/self/fd/N/NAME. */
static int is_in_our_directory(const char *path) {
  static const char links[] = "/proc/self/fd/";
  if (!is_below(links, path)) return 0;
  char *rest;
  int fd = (int)strtol(path + strlen(links), &rest, 10);
  return *rest == '/' && is_ours(fd);
}

int open(const char *path, int flags, ...) {
  va_list more;
  va_start(more, flags);
  mode_t mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(more, int) : 0;
  va_end(more);
  if (is_below(folder, path) || is_below(by_link, path) || is_in_our_directory(path)) settle_for_open(path);
  return REAL(open)(path, flags, mode);
}
int open64(const char *path, int flags, ...) __attribute__((alias("open")));
