// The first code that runs in the single executable (docs/internals/adr/0019-packages.md).
//
// The kernel has mapped Node, but no dynamic loader, because the file names none. This maps one and
// jumps to it, as the kernel would have.
//
// 1. It takes the system's loader and libraries if they are all there and new enough.
// 2. Otherwise it copies the carried ones into memory files, and puts their paths in /proc before
//    the libraries that Node asks for. The loader then knows each by its name, and searches for none.
// 3. It starts no process, writes to no file system, and changes neither arguments nor environment.
//
// No C library is loaded yet, and nothing relocates this code. So it has no global variable.
#include <elf.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "launcher/kernel.h"

namespace apex::launcher {

// scripts/package/launcher.ts writes these two.
struct CarriedFile {
  char name[48];
  uint64_t offset;  // from the cargo's start
  uint64_t bytes;
};

// Its addresses are those of the ELF file. `file_count` files follow it, and the loader is the first.
struct Cargo {
  uint64_t address;
  uint64_t node_entry;
  uint64_t node_headers;
  uint64_t node_header_count;
  uint64_t file_count;
};

extern "C" __attribute__((visibility("hidden"))) const Cargo cargo;

namespace {

constexpr long kPathBytesMax = 4096;
constexpr long kFdPathBytes = 32;
// MFD_NOEXEC_SEAL of Linux 6.3. It forbids only execve, and hardened systems demand it.
constexpr unsigned kNoExecSeal = 8;

// ---- Text

long length_of(const char* text) {
  long length = 0;
  while (text[length] != 0) length++;
  return length;
}

// Returns what follows `prefix`, or null.
const char* after(const char* text, const char* prefix) {
  while (*prefix != 0) {
    if (*text++ != *prefix++) return nullptr;
  }
  return text;
}

bool equals(const char* text, const char* other) {
  const char* const rest = after(text, other);
  return rest != nullptr && *rest == 0;
}

// Both return the address of the final zero.
char* write_text(char* into, const char* text) {
  while ((*into = *text++) != 0) into++;
  return into;
}

char* write_number(char* into, long number) {
  if (number >= 10) into = write_number(into, number / 10);
  *into++ = static_cast<char>('0' + number % 10);
  *into = 0;
  return into;
}

void write_fd_path(char* into, long fd) { write_number(write_text(into, "/proc/self/fd/"), fd); }

// ---- Failures

void say(const char* text) { call(SYS_write, STDERR_FILENO, text, length_of(text)); }

// 127 is the loader's own status for a program that cannot start.
[[noreturn]] void fail(const char* message) {
  say("kv: ");
  say(message);
  say("\n");
  for (;;) call(SYS_exit_group, 127);
}

long checked(long result, const char* name) {
  if (result >= 0) return result;
  char message[256];
  char* end = write_text(write_text(message, "cannot load its libraries: "), name);
  end = write_number(write_text(end, " failed with errno "), -result);
  write_text(end, ". Check the limits and the sandbox of this process");
  fail(message);
}

// ---- The executable

template <typename T>
T* in_memory(uint64_t address) {
  return reinterpret_cast<T*>(reinterpret_cast<uint64_t>(&cargo) - cargo.address + address);
}

uint64_t address_in_file(const void* pointer) {
  return reinterpret_cast<uint64_t>(pointer) - reinterpret_cast<uint64_t>(in_memory<char>(0));
}

const CarriedFile& carried(uint64_t index) {
  return in_memory<const CarriedFile>(cargo.address + sizeof(Cargo))[index];
}

Elf64_Phdr* node_headers() { return in_memory<Elf64_Phdr>(cargo.node_headers); }

// The build has checked that the header exists.
Elf64_Phdr& header_of(Elf64_Phdr* headers, uint32_t type) {
  while (headers->p_type != type) headers++;
  return *headers;
}

// ---- Loaders

template <typename T>
T* allocate(uint64_t count) {
  const long address = call(SYS_mmap, 0, count * sizeof(T), PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return reinterpret_cast<T*>(checked(address, "mmap"));
}

// An open file, and all its bytes.
class MappedFile final {
 public:
  explicit MappedFile(long descriptor)
      : fd(descriptor),
        size(checked(call(SYS_lseek, fd, 0, SEEK_END), "lseek")),
        bytes(reinterpret_cast<const char*>(
            checked(call(SYS_mmap, 0, size, PROT_READ, MAP_PRIVATE, fd, 0), "mmap"))) {}
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;
  ~MappedFile() { call(SYS_munmap, bytes, size); }

  bool contains(const char* text) const {
    for (long at = 0, last = size - length_of(text); at <= last; at++) {
      if (after(bytes + at, text) != nullptr) return true;
    }
    return false;
  }

  const long fd;
  const long size;
  const char* const bytes;
};

void map_segment(const Elf64_Phdr& segment, long fd, uint64_t base, uint64_t page_bytes) {
  const int protection = (segment.p_flags & PF_R ? PROT_READ : 0) |
                         (segment.p_flags & PF_W ? PROT_WRITE : 0) |
                         (segment.p_flags & PF_X ? PROT_EXEC : 0);
  const uint64_t skew = segment.p_vaddr % page_bytes;
  const uint64_t start = base + segment.p_vaddr - skew;
  checked(call(SYS_mprotect, start, skew + segment.p_memsz, protection & ~PROT_EXEC), "mprotect");
  checked(call(SYS_mmap, start, skew + segment.p_filesz, protection, MAP_PRIVATE | MAP_FIXED, fd,
               segment.p_offset - skew),
          "mmap");
  if (segment.p_memsz == segment.p_filesz) return;
  // Variables that start as zero share a page with the file's next bytes.
  for (uint64_t at = start + skew + segment.p_filesz; at % page_bytes != 0; at++) {
    *reinterpret_cast<volatile char*>(at) = 0;
  }
}

struct Loader {
  uint64_t base;
  uint64_t entry;
};

Loader map_loader(const MappedFile& file, uint64_t page_bytes) {
  const auto& elf = *reinterpret_cast<const Elf64_Ehdr*>(file.bytes);
  const auto* const headers = reinterpret_cast<const Elf64_Phdr*>(file.bytes + elf.e_phoff);
  uint64_t span = 0;
  for (int at = 0; at < elf.e_phnum; at++) {
    if (headers[at].p_type == PT_LOAD) span = headers[at].p_vaddr + headers[at].p_memsz;
  }
  const uint64_t base =
      checked(call(SYS_mmap, 0, span, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), "mmap");
  for (int at = 0; at < elf.e_phnum; at++) {
    if (headers[at].p_type == PT_LOAD) map_segment(headers[at], file.fd, base, page_bytes);
  }
  return {base, base + elf.e_entry};
}

// ---- The system's libraries

bool exists(const char* path) { return call(SYS_faccessat, AT_FDCWD, path, F_OK) == 0; }

// Negative: there is none.
long open_system_loader() {
  const char* const path = in_memory<char>(header_of(node_headers(), PT_INTERP).p_vaddr);
  return call(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
}

// Distributions keep these libraries in the folder that the loader really lies in.
bool has_all_libraries(long loader) {
  // The native helper needs this version. Alpine and NixOS have other programs at the loader's path.
  if (!MappedFile(loader).contains("GLIBC_2.34")) return false;
  char link[kFdPathBytes];
  write_fd_path(link, loader);
  char path[kPathBytesMax + sizeof(CarriedFile::name)];
  long end = call(SYS_readlinkat, AT_FDCWD, link, path, kPathBytesMax);
  while (end > 0 && path[end - 1] != '/') end--;
  if (end <= 0) return false;
  for (uint64_t at = 1; at < cargo.file_count; at++) {
    write_text(path + end, carried(at).name);
    if (!exists(path)) return false;
  }
  return true;
}

// Returns the system's loader, or -1 for the carried libraries. `wish` is APEX_LIBRARIES.
long choose_system(const char* wish) {
  const bool has_proc = exists("/proc/self/fd");
  if (equals(wish, "carried")) {
    if (!has_proc) fail("the libraries that it carries need /proc. Mount it");
    return -1;
  }
  const long loader = open_system_loader();
  if (equals(wish, "system")) {
    if (loader < 0) fail("this system has no glibc. Unset APEX_LIBRARIES");
    return loader;
  }
  if (*wish != 0) fail("APEX_LIBRARIES must be \"system\" or \"carried\"");
  if (loader < 0) return choose_system("carried");
  if (!has_proc || has_all_libraries(loader)) return loader;
  call(SYS_close, loader);
  return -1;
}

// ---- The carried libraries

// Returns a sealed memory file, which no child process inherits.
long copy_to_memory(const CarriedFile& file) {
  constexpr unsigned kFlags = MFD_CLOEXEC | MFD_ALLOW_SEALING;
  long fd = call(SYS_memfd_create, file.name, kFlags | kNoExecSeal);
  if (fd == -EINVAL) fd = call(SYS_memfd_create, file.name, kFlags);
  checked(fd, "memfd_create");
  const char* const bytes = in_memory<char>(cargo.address + file.offset);
  for (uint64_t done = 0; done < file.bytes;) {
    done += checked(call(SYS_write, fd, bytes + done, file.bytes - done), "write");
  }
  checked(call(SYS_fcntl, fd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW), "fcntl");
  if (fd > STDERR_FILENO) return fd;
  // A standard stream was closed, and Node would take this file for it.
  const long moved = checked(call(SYS_fcntl, fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1), "fcntl");
  call(SYS_close, fd);
  return moved;
}

// Node's dynamic section, after one more DT_NEEDED for each carried library.
//
// Their files stay open. The loader remembers a library by its path, and Node loads the native helper
// by such a path too. If that reused a number, it would get the library instead.
Elf64_Dyn* needing_carried_libraries(const Elf64_Dyn* entries) {
  uint64_t count = 0;
  uint64_t strings = 0;
  for (; entries[count].d_tag != DT_NULL; count++) {
    if (entries[count].d_tag == DT_STRTAB) strings = entries[count].d_un.d_ptr;
  }
  Elf64_Dyn* const extended = allocate<Elf64_Dyn>(cargo.file_count + count);
  char* path = allocate<char>(cargo.file_count * kFdPathBytes);
  Elf64_Dyn* next = extended;
  for (uint64_t at = 1; at < cargo.file_count; at++, path += kFdPathBytes) {
    write_fd_path(path, copy_to_memory(carried(at)));
    *next++ = {DT_NEEDED, {address_in_file(path) - strings}};
  }
  for (uint64_t at = 0; at <= count; at++) *next++ = entries[at];
  return extended;
}

// A copy of Node's program headers that leads the loader to that section.
Elf64_Phdr* headers_with_carried_libraries() {
  Elf64_Phdr* const headers = allocate<Elf64_Phdr>(cargo.node_header_count);
  for (uint64_t at = 0; at < cargo.node_header_count; at++) headers[at] = node_headers()[at];
  header_of(headers, PT_PHDR).p_vaddr = address_in_file(headers);
  Elf64_Phdr& dynamic = header_of(headers, PT_DYNAMIC);
  dynamic.p_vaddr =
      address_in_file(needing_carried_libraries(in_memory<Elf64_Dyn>(dynamic.p_vaddr)));
  return headers;
}

// The kernel always supplies the types that the launcher asks for.
uint64_t& value_of(Elf64_auxv_t* auxiliary, uint64_t type) {
  while (auxiliary->a_type != type) auxiliary++;
  return auxiliary->a_un.a_val;
}

}  // namespace

// The stack has the count of arguments, the arguments, the environment and the auxiliary vector.
// Returns the loader's entry point.
extern "C" uint64_t launch(long* stack) {
  const char* wish = "";
  auto** variable = reinterpret_cast<const char**>(stack + stack[0] + 2);
  for (; *variable != nullptr; variable++) {
    if (const char* value = after(*variable, "APEX_LIBRARIES=")) wish = value;
  }
  auto* const auxiliary = reinterpret_cast<Elf64_auxv_t*>(variable + 1);

  const long system = choose_system(wish);
  const long fd = system >= 0 ? system : copy_to_memory(carried(0));
  const Loader loader = map_loader(MappedFile(fd), value_of(auxiliary, AT_PAGESZ));
  call(SYS_close, fd);
  const Elf64_Phdr* const headers = system >= 0 ? node_headers() : headers_with_carried_libraries();

  value_of(auxiliary, AT_BASE) = loader.base;
  value_of(auxiliary, AT_ENTRY) = reinterpret_cast<uint64_t>(in_memory<char>(cargo.node_entry));
  value_of(auxiliary, AT_PHDR) = reinterpret_cast<uint64_t>(headers);
  value_of(auxiliary, AT_PHNUM) = cargo.node_header_count;
  return loader.entry;
}

}  // namespace apex::launcher
