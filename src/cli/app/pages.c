#include "app/pages.h"

#define X(name, file, type) WEB_EMBED(page_##name, "src/cli/app/page/" file)
PAGES(X)
#undef X

void pages_init(struct pages *p)
{
#define X(name, file, type) p->name = (struct web_page){type, WEB_EMBEDDED(page_##name)};
    PAGES(X)
#undef X
}
