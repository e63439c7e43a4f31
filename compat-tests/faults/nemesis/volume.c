// A cloud volume, as one FUSE file on which to put a loop device. Pausing this process stalls the volume.
// Usage: volume MOUNT_POINT BACKING_FILE MB_PER_SECOND
#define FUSE_USE_VERSION 312
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <math.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

// The baseline of an AWS gp3 volume.
static const double OPERATIONS_PER_SECOND = 3000;
static const double LATENCY_SECONDS = 0.001;
static const double BURST_SECONDS = 0.02;

static int backing;
static double bytes_per_second;
// When the operations that have been admitted so far will have used up their share of the limits.
static double busy_until;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void throttle(size_t bytes) {
  pthread_mutex_lock(&lock);
  busy_until = fmax(busy_until, now() - BURST_SECONDS) + fmax(1 / OPERATIONS_PER_SECOND, bytes / bytes_per_second);
  double done = fmax(busy_until, now()) + LATENCY_SECONDS;
  pthread_mutex_unlock(&lock);

  struct timespec time = {done, fmod(done, 1) * 1e9};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL) == EINTR);
}

static int get_attributes(const char *path, struct stat *attributes, struct fuse_file_info *file) {
  if (strcmp(path, "/disk") == 0) return fstat(backing, attributes);
  if (strcmp(path, "/") != 0) return -ENOENT;
  *attributes = (struct stat){.st_mode = S_IFDIR | 0700, .st_nlink = 2};
  return 0;
}

static int read_at(const char *path, char *to, size_t bytes, off_t position, struct fuse_file_info *file) {
  throttle(bytes);
  return pread(backing, to, bytes, position);
}

static int write_at(const char *path, const char *from, size_t bytes, off_t position, struct fuse_file_info *file) {
  throttle(bytes);
  return pwrite(backing, from, bytes, position);
}

static void *init(struct fuse_conn_info *connection, struct fuse_config *config) {
  connection->max_background = 32;
  connection->congestion_threshold = 32;
  config->attr_timeout = 1e6;
  return NULL;
}

int main(int argc, char **argv) {
  if (argc != 4) return 2;
  backing = open(argv[2], O_RDWR);
  if (backing < 0) return 1;
  bytes_per_second = atof(argv[3]) * 1e6;

  struct fuse_operations operations = {.getattr = get_attributes, .read = read_at, .write = write_at, .init = init};
  char *arguments[] = {argv[0], "-f", "-o", "max_threads=32", argv[1]};
  return fuse_main(5, arguments, &operations, NULL);
}
