/* tools/make/version.mk defines the two macros, for this file alone. */
#include "base/version.h"

const char version_number[] = MOLDAU_VERSION;
const char version_commit[] = MOLDAU_COMMIT;
const char version_text[] = "moldau " MOLDAU_VERSION " (commit " MOLDAU_COMMIT ")";
const char version_agent[] = "moldau/" MOLDAU_VERSION;
const char version_listen_agent[] = "moldau-listen/" MOLDAU_VERSION;
