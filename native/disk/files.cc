#include "disk/files.h"

#include <fcntl.h>

#include <cerrno>
#include <cstdio>

namespace apex::disk {

// Opens outside the lock, because open may block on the disk. No other thread opens this name
// meanwhile (rule 1).
Outcome Files::take(const std::string& name, bool create, Handle*& handle) {
  handle = take_open(name);
  if (handle != nullptr) return {};
  const int flags = O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0);
  base::UniqueFd fd(::open(path_of(name).c_str(), flags, 0600));
  if (!fd.is_open()) return {errno, Call::kOpen};
  List closing;
  const std::lock_guard lock(mutex_);
  handles_.emplace_back();
  handle = &handles_.back();
  handle->name = name;
  handle->fd = std::move(fd);
  handle->is_used = true;
  by_name_[name] = std::prev(handles_.end());
  if (handles_.size() > handles_max_) drop_oldest(closing);
  return {};
}

Handle* Files::take_open(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const auto known = by_name_.find(name);
  if (known == by_name_.end()) return nullptr;
  handles_.splice(handles_.end(), handles_, known->second);
  known->second->is_used = true;
  return &*known->second;
}

void Files::give_back(Handle* handle) {
  const std::lock_guard lock(mutex_);
  handle->is_used = false;
}

Outcome Files::rename(const std::string& source, const std::string& target) {
  if (std::rename(path_of(source).c_str(), path_of(target).c_str()) != 0) {
    return {errno, Call::kRename};
  }
  List closing;
  const std::lock_guard lock(mutex_);
  drop(target, closing);
  const auto moved = by_name_.find(source);
  if (moved == by_name_.end()) return {};
  const auto handle = moved->second;
  by_name_.erase(moved);
  handle->name = target;
  by_name_[target] = handle;
  return {};
}

Outcome Files::remove(const std::string& name) {
  if (::unlink(path_of(name).c_str()) != 0) return {errno, Call::kUnlink};
  List closing;
  const std::lock_guard lock(mutex_);
  drop(name, closing);
  return {};
}

std::size_t Files::open_count() {
  const std::lock_guard lock(mutex_);
  return handles_.size();
}

void Files::drop_oldest(List& closing) {
  for (auto handle = handles_.begin(); handle != handles_.end(); ++handle) {
    if (handle->is_used) continue;
    by_name_.erase(handle->name);
    closing.splice(closing.end(), handles_, handle);
    return;
  }
}

void Files::drop(const std::string& name, List& closing) {
  const auto known = by_name_.find(name);
  if (known == by_name_.end()) return;
  closing.splice(closing.end(), handles_, known->second);
  by_name_.erase(known);
}

}  // namespace apex::disk
