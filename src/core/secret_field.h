/* Recognise the name of a field or query parameter whose value must not be stored or shown. */
#ifndef CORE_SECRET_FIELD_H
#define CORE_SECRET_FIELD_H

#include "base/str.h"

/* The name may be percent-encoded. Names of data, such as issue_key and pageToken, give false. */
bool field_holds_secret(struct str name);

#endif
