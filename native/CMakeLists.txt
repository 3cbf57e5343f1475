# The native helper (docs/internals/adr/0008-native-helper.md): static libraries that do not use
# Node, and one addon on top of them.
#
#   cmake -S native -B native/build && cmake --build native/build
#   ctest --test-dir native/build
#
# | option | |
# |---|---|
# | APEX_WERROR | warnings are errors (continuous integration) |
# | APEX_SANITIZE=address, thread | ASan with UBSan, or TSan: give each a build folder of its own |
# | APEX_FUZZ | the fuzz targets too; needs clang |
# | APEX_ADDON=OFF | the libraries and their tests only: needs no Node headers |
# | CMAKE_UNITY_BUILD=OFF | each file is compiled alone, as an editor or clang-tidy needs it |
cmake_minimum_required(VERSION 4.4)
project(apex_native LANGUAGES CXX)

# A release builds the other processor's helper with Debian's cross compiler, which is older.
set(APEX_OLDEST_GNU 16)
set(APEX_OLDEST_Clang 22)
if(NOT CMAKE_CROSSCOMPILING
   AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${APEX_OLDEST_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "The native helper needs GCC ${APEX_OLDEST_GNU} or Clang ${APEX_OLDEST_Clang}, "
                      "but ${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}. "
                      "Remove ${CMAKE_BINARY_DIR}, and name a newer compiler in CXX.")
endif()

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
option(APEX_WERROR "Warnings are errors" OFF)
option(APEX_FUZZ "Build the fuzz targets (clang)" OFF)
option(APEX_ADDON "Build the Node addon" ON)
option(APEX_TESTS "Build the tests" ON)
set(APEX_SANITIZE "" CACHE STRING "address, thread or nothing")
# Each library is compiled as one file, so the standard headers are parsed once for it. That halves
# the build's time. Two files of one library must not use the same name for private things.
option(CMAKE_UNITY_BUILD "Compile each library as one file" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
# A static library does not wait for the libraries that it uses, so all compile at the same time.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# There are no modules, and a search for them would turn off the unity build under Ninja.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)
set(CMAKE_CXX_FLAGS_RELEASE "-O2")
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -fno-exceptions -fno-rtti -fPIC)
if(APEX_WERROR)
  add_compile_options(-Werror)
endif()
if(APEX_SANITIZE STREQUAL "address")
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all -g
                      -fno-omit-frame-pointer)
  add_link_options(-fsanitize=address,undefined)
elseif(APEX_SANITIZE STREQUAL "thread")
  add_compile_options(-fsanitize=thread -g)
  add_link_options(-fsanitize=thread)
elseif(APEX_SANITIZE)
  message(FATAL_ERROR "APEX_SANITIZE is address, thread or nothing")
endif()
if(APEX_SANITIZE AND NOT APEX_FUZZ)
  # Instrumented code compiles twice as fast this way.
  add_compile_options(-O1)
endif()
# The addon's leak reports are sorted by their frames' full names. Others need only line numbers.
if(APEX_SANITIZE AND NOT APEX_ADDON)
  add_compile_options(-g1)
endif()
if(APEX_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "APEX_FUZZ needs clang: -DCMAKE_CXX_COMPILER=clang++-22")
  endif()
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

include_directories(${CMAKE_CURRENT_SOURCE_DIR})

# These tests start no thread, so TSan has nothing to find in them.
set(APEX_ONE_THREAD base/bits base/crc32c base/wyhash load/draws load/histogram load/replies
                    net/delimiter)

# These tests cover code in headers, so they are optimized as the libraries are.
set(APEX_HEADER_TESTS base/block_queue base/queues load/draws load/histogram)

# A test's own code compiles twice as fast without optimization. Its libraries stay optimized.
# Parsing the standard headers would take half of the rest, so the first test precompiles them.
function(apex_compile_quickly target)
  target_compile_options(${target} PRIVATE -O0)
  get_property(first GLOBAL PROPERTY APEX_PRECOMPILED_BY)
  if(first)
    target_precompile_headers(${target} REUSE_FROM ${first})
    return()
  endif()
  set_property(GLOBAL PROPERTY APEX_PRECOMPILED_BY ${target})
  target_precompile_headers(${target} PRIVATE <algorithm> <array> <atomic> <chrono>
                            <condition_variable> <deque> <filesystem> <functional> <iostream> <map>
                            <memory> <mutex> <random> <string> <thread> <unordered_map> <vector>)
endfunction()

# One test program: apex_test(base crc32c) builds base/crc32c_test.cc. Exit code 0 is a pass,
# and 77 says that the machine lacks something that the test needs.
function(apex_test folder name)
  if(APEX_SANITIZE STREQUAL "thread" AND ${folder}/${name} IN_LIST APEX_ONE_THREAD)
    return()
  endif()
  if(APEX_TESTS)
    add_executable(${folder}_${name}_test ${folder}/${name}_test.cc)
    target_link_libraries(${folder}_${name}_test PRIVATE apex_${folder})
    if(APEX_SANITIZE)
      target_compile_options(${folder}_${name}_test PRIVATE -g1)
    endif()
    if(NOT ${folder}/${name} IN_LIST APEX_HEADER_TESTS)
      apex_compile_quickly(${folder}_${name}_test)
    endif()
    add_test(NAME ${folder}/${name} COMMAND ${folder}_${name}_test)
    set_tests_properties(${folder}/${name} PROPERTIES TIMEOUT 120 SKIP_RETURN_CODE 77)
  endif()
endfunction()

# One fuzz target: apex_fuzz(disk operations) builds fuzz/operations_fuzz.cc against apex_disk.
function(apex_fuzz folder name)
  if(APEX_FUZZ)
    add_executable(${name}_fuzz fuzz/${name}_fuzz.cc)
    target_link_libraries(${name}_fuzz PRIVATE apex_${folder} -fsanitize=fuzzer)
  endif()
endfunction()

enable_testing()
include(base/sources.cmake)
include(tls/sources.cmake)
include(reader/sources.cmake)
include(net/sources.cmake)
include(disk/sources.cmake)
include(load/sources.cmake)
if(APEX_ADDON)
  include(addon/sources.cmake)
endif()
