// power-cut MOUNTPOINT…: simulates a power failure of ext4 or XFS file systems. No further write reaches the
// device, and all unsynced data is gone when they are mounted again.
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define FS_IOC_SHUTDOWN _IOR('X', 125, uint32_t)
// The shutdown mode that flushes neither the data nor the journal.
#define NO_LOG_FLUSH 2

int main(int count, char **paths) {
  int files[16];
  if (count > 17) return 2;
  for (int i = 1; i < count; i++) {
    files[i - 1] = open(paths[i], O_RDONLY | O_DIRECTORY);
    if (files[i - 1] < 0) return perror(paths[i]), 1;
  }
  // All mount points were opened in advance, so that the cuts are as close to simultaneous as possible.
  for (int i = 1; i < count; i++) {
    uint32_t how = NO_LOG_FLUSH;
    if (ioctl(files[i - 1], FS_IOC_SHUTDOWN, &how) != 0) return perror(paths[i]), 1;
  }
  return 0;
}
