// An LD_PRELOAD shim that makes disk writes and syncs fail. It is
// controlled by the file that FAULT_SHIM_CONTROL names, which holds three bytes:
//   [0] The errno for fdatasync, fsync and O_DSYNC writes on regular files. 0 disables the fault.
//   [1] The errno for writes to regular files. 0 disables the fault.
//   [2] The percentage of those calls that fail.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

static volatile unsigned char *control;
static unsigned seed = 1;

[[gnu::constructor]] static void begin() {
  const char *path = getenv("FAULT_SHIM_CONTROL");
  if (path == nullptr) return;
  int file = open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  void *bytes = mmap(nullptr, 4096, PROT_READ, MAP_SHARED, file, 0);
  if (bytes != MAP_FAILED) control = bytes;
  close(file);
}

// Returns the fault to inject into this call, or 0 if the call should run normally.
static int wanted(int which, int file) {
  if (control == nullptr || control[which] == 0) return 0;
  struct stat facts;
  if (fstat(file, &facts) != 0 || !S_ISREG(facts.st_mode)) return 0;
  seed = seed * 1103515245u + 12345u;
  return (seed >> 16) % 100 < control[2] ? control[which] : 0;
}

#define NEXT(name) ((typeof(&name))dlsym(RTLD_NEXT, #name))

#define SYNC(name)                      \
  int name(int file) {                  \
    int error = wanted(0, file);        \
    if (error == 0) return NEXT(name)(file); \
    errno = error;                      \
    return -1;                          \
  }

SYNC(fdatasync)
SYNC(fsync)

// A write with O_DSYNC includes a sync. If that sync is to fail, the bytes go to the page cache
// through another descriptor.
static int unsynced(int file) {
  char path[32];
  snprintf(path, sizeof path, "/proc/self/fd/%d", file);
  return open(path, O_WRONLY | O_CLOEXEC);
}

#define WRITE(name, parameters, arguments)                                         \
  ssize_t name parameters {                                                        \
    int error = wanted(1, file);                                                   \
    if (error == 0) {                                                              \
      error = wanted(0, file);                                                     \
      if (error == 0 || !(fcntl(file, F_GETFL) & O_DSYNC)) return NEXT(name) arguments; \
      file = unsynced(file);                                                       \
      (void)!NEXT(name) arguments;                                                 \
      close(file);                                                                 \
    }                                                                              \
    errno = error;                                                                 \
    return -1;                                                                     \
  }

WRITE(write, (int file, const void *bytes, size_t count), (file, bytes, count))
WRITE(pwrite, (int file, const void *bytes, size_t count, off_t at), (file, bytes, count, at))
WRITE(pwrite64, (int file, const void *bytes, size_t count, off64_t at), (file, bytes, count, at))
WRITE(writev, (int file, const struct iovec *parts, int count), (file, parts, count))
WRITE(pwritev, (int file, const struct iovec *parts, int count, off_t at), (file, parts, count, at))
WRITE(pwritev64, (int file, const struct iovec *parts, int count, off64_t at), (file, parts, count, at))
