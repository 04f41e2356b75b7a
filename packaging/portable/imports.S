/* For each function of an optional library: a definition that jumps through a pointer, and a struct import
 * (tools.c) that holds the pointer. Only assembly can forward a call without knowing its arguments. */
    .macro import library, name
    .text
    .globl \name
    .hidden \name
    .type \name, %function
\name:
#if defined(__x86_64__)
    jmp *.Lslot_\name(%rip)
#elif defined(__aarch64__)
    adrp x16, .Lslot_\name
    ldr x16, [x16, :lo12:.Lslot_\name]
    br x16
#else
#error "the portable programs can be built for x86-64 and AArch64 only"
#endif
    .section .rodata
.Lname_\name:
    .asciz "\name"
    .data
.Lslot_\name:
    .quad 0, .Lname_\name, \library
    .endm

    .data
    .balign 8
    .globl optional_imports
optional_imports:
#include "imports.inc"
    .quad 0, 0, 0

    .section .note.GNU-stack, "", %progbits
