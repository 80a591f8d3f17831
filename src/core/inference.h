/* Recognises a request to a model API that has no effect. Pure. */
#ifndef CORE_INFERENCE_H
#define CORE_INFERENCE_H

#include "base/arena.h"

/* Is it the path of a model's chat, embeddings or token count? Other APIs use such paths too. */
bool inference_is_path(struct str path);

/* Does a POST with this decoded body ask for inference and nothing else? False without memory. */
bool inference_is_request(struct str path, struct str body, struct arena *mem);

#endif
