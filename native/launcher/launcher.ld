/* One read-only block that runs at any address and begins with its entry point. The cargo follows it. */
ENTRY(_start)
PHDRS { all PT_LOAD FLAGS(5); }
SECTIONS {
  . = 0;
  .text : { *(.start) *(.text .text.* .rodata .rodata.*) . = ALIGN(16); cargo = .; } :all
  .unwanted : { *(.data .data.* .bss .bss.* .got .rela.*) }
  /DISCARD/ : { *(.note.* .eh_frame .comment) }
}
ASSERT(SIZEOF(.unwanted) == 0, "the launcher can have neither variables nor tables of pointers")
