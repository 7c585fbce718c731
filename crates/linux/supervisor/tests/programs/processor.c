// Prints what the processor, the auxiliary vector and the addresses of memory look like.
#include <cpuid.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/mman.h>

// These bytes are no instruction, and must stay as they are.
__asm__(".text\n.p2align 4\ntable: .byte 0x06, 0x07, 0x27, 0x2f, 0x0f, 0xa2, 0x37, 0x3f\n");
extern const unsigned char table[];

// Neither are these.
static __attribute__((noinline)) unsigned constant(void) {
    volatile unsigned value = 0x90a20f90;
    return value;
}

int main(void) {
    unsigned name[13] = {0};
    for (unsigned part = 0; part < 3; part++) {
        __cpuid(0x80000002 + part, name[4 * part], name[4 * part + 1], name[4 * part + 2], name[4 * part + 3]);
    }
    printf("%s\n", (char *)name);
    printf("sse4.2 %d avx2 %d avx512f %d\n", !!__builtin_cpu_supports("sse4.2"), !!__builtin_cpu_supports("avx2"),
           !!__builtin_cpu_supports("avx512f"));
    printf("%x %x %x\n", table[4], table[5], constant());
    printf("%lx %lx %lu\n", getauxval(AT_SYSINFO_EHDR), getauxval(AT_HWCAP2), getauxval(AT_MINSIGSTKSZ));
    void *large = mmap(NULL, 3 << 20, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    printf("large %lx\n", (unsigned long)large >> 32);
    return 0;
}
