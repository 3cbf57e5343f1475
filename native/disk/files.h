// An LRU cache of at most `handles_max` open files of one directory, by name.
//
// 1. The caller runs one operation per file at a time (disk.h, rule 1). A handle in use is never
//    closed: the cache exceeds its limit rather than refuse an operation.
// 2. A handle is clean if all its file's bytes are known to be synced. A new handle is not clean,
//    because the file's bytes may be only in the page cache.
// 3. Handles are closed outside the lock. The last close of a removed file frees its blocks and
//    cached pages, and every flush of the log would wait for that.
#pragma once

#include <list>
#include <mutex>
#include <string>
#include <unordered_map>

#include "base/unique_fd.h"
#include "disk/operation.h"

namespace apex::disk {

struct Handle {
  std::string name;
  base::UniqueFd fd;
  // The same file for O_DIRECT | O_DSYNC, opened when first wanted.
  base::UniqueFd direct;
  bool is_clean = false;
  bool is_used = false;
};

class Files final {
 public:
  Files(std::string directory, std::size_t handles_max)
      : directory_(std::move(directory)), handles_max_(handles_max) {}
  Files(const Files&) = delete;
  Files& operator=(const Files&) = delete;

  const std::string& directory() const { return directory_; }
  std::string path_of(const std::string& name) const { return directory_ + "/" + name; }

  // Opens the file, which must exist unless `create` is set. On success it sets `handle`, which the
  // caller must return with `give_back`.
  Outcome take(const std::string& name, bool create, Handle*& handle);
  // As `take`, but it never opens the file. Null: the file is not open.
  Handle* take_open(const std::string& name);
  void give_back(Handle* handle);

  Outcome rename(const std::string& source, const std::string& target);
  Outcome remove(const std::string& name);
  std::size_t open_count();

 private:
  using List = std::list<Handle>;
  // Both move the handle to `closing`, which the caller destroys after unlocking (rule 3).
  void drop_oldest(List& closing);
  void drop(const std::string& name, List& closing);

  const std::string directory_;
  const std::size_t handles_max_;
  std::mutex mutex_;
  // Least recently used first.
  List handles_;
  std::unordered_map<std::string, List::iterator> by_name_;
};

}  // namespace apex::disk
