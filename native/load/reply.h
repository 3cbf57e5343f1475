// A parsed reply of either protocol.
#pragma once

#include <cstdint>
#include <string_view>

namespace apex::load {

enum class Answer : uint8_t { done, missing, refused };

struct Reply {
  Answer answer;
  // A refusal's code, or the name of an unexpected reply. Valid until the parser continues.
  std::string_view code;
  // Client frames only; 0 on RESP.
  uint32_t seq;
};

// The first word of an error text, which may be truncated.
inline std::string_view first_word(std::string_view text) { return text.substr(0, text.find(' ')); }

}  // namespace apex::load
