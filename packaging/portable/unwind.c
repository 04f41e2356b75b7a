/* libgcc's unwinder calls _dl_find_object, which glibc has only since 2.35. This definition takes its place,
 * so that the portable programs run on Amazon Linux 2023 and RHEL 9. */
#include <dlfcn.h>
#include <link.h>
#include <stdbool.h>
#include <stddef.h>

#ifdef DLFO_EH_SEGMENT_TYPE
struct search {
    char *address;
    void *frames;
};

static int object_cb(struct dl_phdr_info *object, size_t size, void *arg)
{
    (void)size;
    struct search *s = arg;
    bool holds = false;
    s->frames = NULL;
    for (int i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t distance = (uintptr_t)s->address - (object->dlpi_addr + segment->p_vaddr);
        if (segment->p_type == PT_LOAD && distance < segment->p_memsz) holds = true;
        if (segment->p_type == DLFO_EH_SEGMENT_TYPE) s->frames = s->address - (ptrdiff_t)distance;
    }
    return holds;
}

/* The linker's --wrap leads the calls here. It fills in only what the unwinder reads. */
int portable_find_object(void *address, struct dl_find_object *found) __asm__("__wrap__dl_find_object");
int portable_find_object(void *address, struct dl_find_object *found)
{
    struct search s = {.address = address};
    if (!dl_iterate_phdr(object_cb, &s)) return -1;
    *found = (struct dl_find_object){.dlfo_eh_frame = s.frames};
    return 0;
}
#endif
