// Must match src/runtime/native/load.ts, which rejects any other version. Raise it with every
// change to an exported function.
#pragma once

inline constexpr int kAddonVersion = 27;
