/* The memory of Arm's MPS2 board with a Cortex-M4, which QEMU emulates as mps2-an386. */
MEMORY {
  flash (rx) : ORIGIN = 0x00000000, LENGTH = 4M
  ram (rw) : ORIGIN = 0x20000000, LENGTH = 4M
}
SECTIONS {
  .text : { KEEP(*(.vectors)) *(.text*) *(.rodata*) } > flash
  .data : { *(.data*) } > ram
  .bss : ALIGN(4) { bss_start = .; *(.bss*) bss_end = .; } > ram
  stack_top = ORIGIN(ram) + LENGTH(ram);
}
ASSERT(SIZEOF(.data) == 0, "board.c does not initialise variables: make them const, or 0.")
