// Draws as C++ does, which is from the processor if that can.
#include <cstdio>
#include <random>

int main() {
    std::random_device device;
    std::printf("%x %x\n", device(), device());
}
