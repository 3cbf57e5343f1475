// System calls without a C library, and the launcher's first instructions. Only this file depends
// on the processor.
#pragma once

#include <sys/syscall.h>

namespace apex::launcher {

// Returns the result, or the negated errno.
inline long raw_call(long number, long a = 0, long b = 0, long c = 0, long d = 0, long e = 0,
                     long f = 0) {
#if defined(__x86_64__)
  register long r10 asm("r10") = d;
  register long r8 asm("r8") = e;
  register long r9 asm("r9") = f;
  asm volatile("syscall"
               : "+a"(number)
               : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
               : "rcx", "r11", "memory");
  return number;
#elif defined(__aarch64__)
  register long x8 asm("x8") = number;
  register long x0 asm("x0") = a;
  register long x1 asm("x1") = b;
  register long x2 asm("x2") = c;
  register long x3 asm("x3") = d;
  register long x4 asm("x4") = e;
  register long x5 asm("x5") = f;
  asm volatile("svc 0"
               : "+r"(x0)
               : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4), "r"(x5)
               : "memory");
  return x0;
#else
#error "the launcher supports x86-64 and arm64"
#endif
}

template <typename... Arguments>
long call(long number, Arguments... arguments) {
  return raw_call(number, (long)arguments...);
}

}  // namespace apex::launcher

// Calls launch() with the stack that the kernel made, and jumps to its result with the same stack.
#if defined(__x86_64__)
asm(R"(.pushsection .start, "ax"
       .globl _start
_start: mov %rsp, %rdi
       call launch
       xor %edx, %edx
       jmp *%rax
       .popsection)");
#else
asm(R"(.pushsection .start, "ax"
       .globl _start
_start: mov x0, sp
       bl launch
       mov x16, x0
       mov x0, #0
       br x16
       .popsection)");
#endif
