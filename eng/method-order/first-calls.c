// A library for LD_PRELOAD that notes the first call of each method of a program. It works on x64 only, and is no part of a release.
// It replaces the first byte of each method with a breakpoint. The handler puts that byte back, so later calls run at full speed.
//   METHODS_FILE  has a line "ADDRESS NAME" for each method, in the order of the addresses
//   CALLS_FILE    gets the name of each called method; twice if two threads reach it together
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <link.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { BREAKPOINT = 0xCC };

struct method {
    unsigned char *code;
    unsigned char first_byte;
    char *name_line;
};

static struct method *methods;
static size_t method_count;
static int calls_file;

static int compare_address(const void *address, const void *method)
{
    const void *code = ((const struct method *)method)->code;
    return (address > code) - (address < code);
}

static void on_breakpoint(int signal, siginfo_t *info, void *context)
{
    // The instruction pointer is one byte after the breakpoint. The handler moves it back, so the thread runs the restored instruction.
    greg_t address = --((ucontext_t *)context)->uc_mcontext.gregs[REG_RIP];
    struct method *method = bsearch((void *)address, methods, method_count, sizeof *methods, compare_address);
    if (!method || write(calls_file, method->name_line, strlen(method->name_line)) < 0)
        abort();
    *method->code = method->first_byte;
}

static void read_methods(FILE *file)
{
    for (unsigned long address; fscanf(file, "%lx ", &address) == 1;) {
        struct method method = { .code = (unsigned char *)(_r_debug.r_map->l_addr + address) };
        size_t capacity = 0;
        if (getline(&method.name_line, &capacity, file) < 0 || !(methods = reallocarray(methods, method_count + 1, sizeof *methods)))
            err(1, "METHODS_FILE cannot be read");
        method.first_byte = *method.code;
        methods[method_count++] = method;
    }
    if (method_count == 0)
        errx(1, "METHODS_FILE has no methods");
}

__attribute__((constructor)) static void set_breakpoints(void)
{
    FILE *file = fopen(getenv("METHODS_FILE") ?: "", "r");
    if (!file)
        err(1, "METHODS_FILE cannot be opened");
    read_methods(file);
    fclose(file);
    if ((calls_file = open(getenv("CALLS_FILE") ?: "", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)) < 0)
        err(1, "CALLS_FILE cannot be opened");

    unsigned char *first_page = methods[0].code - (uintptr_t)methods[0].code % getpagesize();
    if (mprotect(first_page, methods[method_count - 1].code + 1 - first_page, PROT_READ | PROT_WRITE | PROT_EXEC) != 0)
        err(1, "the program's code cannot be made writable");

    // The runtime suspends threads by a signal, which must not find them in this handler.
    struct sigaction action = { .sa_sigaction = on_breakpoint, .sa_flags = SA_SIGINFO };
    sigfillset(&action.sa_mask);
    if (sigaction(SIGTRAP, &action, NULL) != 0)
        err(1, "SIGTRAP cannot be handled");
    for (size_t i = 0; i < method_count; i++)
        *methods[i].code = BREAKPOINT;
}
