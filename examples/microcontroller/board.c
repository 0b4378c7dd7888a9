/* The least that a Cortex-M4 needs to run main(), and to print through a debugger or an emulator.
   On a real board, the vendor's start-up code takes the place of this file. */
extern unsigned bss_start, bss_end, stack_top;
int main(void);

enum { WRITE = 0x04, EXIT = 0x18, SUCCESS = 0x20026, FAILURE = 0x20023 };

static void semihost(unsigned operation, unsigned argument) {
  register unsigned r0 __asm__("r0") = operation;
  register unsigned r1 __asm__("r1") = argument;
  __asm__ volatile("bkpt 0xab" : "+r"(r0) : "r"(r1) : "memory");
}

int puts(const char *line) {
  semihost(WRITE, (unsigned) line);
  semihost(WRITE, (unsigned) "\n");
  return 0;
}

static void reset(void) {
  *(volatile unsigned *) 0xe000ed88 |= 0xf << 20; /* switches the floating-point unit on */
  __asm__ volatile("dsb; isb");
  for (unsigned *word = &bss_start; word < &bss_end; word++) *word = 0;
  semihost(EXIT, main() == 0 ? SUCCESS : FAILURE);
}

static void fault(void) { semihost(EXIT, FAILURE); }

__attribute__((section(".vectors"), used)) static const struct {
  unsigned *stack;
  void (*handlers[3])(void);
} vectors = {&stack_top, {reset, fault, fault}};
