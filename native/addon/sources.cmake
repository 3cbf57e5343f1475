# Only the addon depends on Node. The headers come from the npm package `node`, or from the
# installation of any `node` on the PATH: a second `npm install` removes the package's headers.
# Nothing is downloaded.
set(APEX_ROOT ${CMAKE_CURRENT_SOURCE_DIR}/..)
file(GLOB APEX_NODE_PACKAGES
     ${APEX_ROOT}/node_modules/node/node_modules/node-*/include/node
     ${APEX_ROOT}/node_modules/node-*/include/node)
string(REPLACE ":" ";" APEX_PATH "$ENV{PATH}")
foreach(folder IN LISTS APEX_PATH)
  if(EXISTS "${folder}/node")
    execute_process(COMMAND "${folder}/node" -p "path.resolve(process.execPath,'../../include/node')"
                    OUTPUT_VARIABLE beside OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
    list(APPEND APEX_NODE_BESIDE ${beside})
  endif()
endforeach()
find_path(APEX_NODE_HEADERS NAMES node_api.h
          HINTS ${APEX_NODE_PACKAGES} ${APEX_NODE_BESIDE} NO_DEFAULT_PATH)
if(NOT APEX_NODE_HEADERS OR NOT EXISTS ${APEX_NODE_HEADERS}/uv.h)
  message(FATAL_ERROR "no headers of Node (node_api.h, uv.h): run `npm ci`, "
                      "or say -DAPEX_NODE_HEADERS=FOLDER, or -DAPEX_ADDON=OFF")
endif()

# The bindings are a target of their own, so that they compile while the libraries do.
add_library(apex_bindings OBJECT addon/addon.cc addon/base.cc addon/bits.cc addon/disk.cc
            addon/load.cc addon/net.cc addon/tls.cc)
target_include_directories(apex_bindings SYSTEM PRIVATE ${APEX_NODE_HEADERS})
target_compile_definitions(apex_bindings PRIVATE NAPI_VERSION=8)

add_library(apex MODULE $<TARGET_OBJECTS:apex_bindings>)
target_link_libraries(apex PRIVATE apex_base apex_disk apex_load apex_net)
set_target_properties(apex PROPERTIES PREFIX "" SUFFIX ".node"
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# The packages' helper: the same objects, with the C++ library inside and without symbols.
if(NOT APEX_SANITIZE)
  add_library(apex_portable MODULE EXCLUDE_FROM_ALL $<TARGET_OBJECTS:apex_bindings>)
  target_link_libraries(apex_portable PRIVATE apex_base apex_disk apex_load apex_net)
  target_link_options(apex_portable PRIVATE -s -static-libstdc++
                      -Wl,--exclude-libs,ALL,--gc-sections)
  set_target_properties(apex_portable PROPERTIES PREFIX "" SUFFIX ".node" LINKER_LANGUAGE CXX
                        LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
endif()
