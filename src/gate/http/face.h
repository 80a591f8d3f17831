/*
 * The HTTP face of the request flow. The owner of each request is its exchange.
 */
#ifndef GATE_HTTP_FACE_H
#define GATE_HTTP_FACE_H

#include "gate/flow/face.h"
#include "net/server.h"

/* A protected request has come (`action` NULL: of none that is declared): take it through. */
void http_face_begin(struct worker *worker, struct exchange *exchange, const struct action *action);

extern const struct face http_face;

/* The entries of its table that face_response.c provides. */
void http_face_answer(struct request *request);
extern const struct face_stream http_face_stream;

#endif
