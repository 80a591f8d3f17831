/*
 * Keeps the secrets of credential files current. The control thread reads the files, and workers
 * find the values among the other secrets. A value lives as long as any loaded settings name its
 * file, so it survives a reload.
 */
#ifndef GATE_CREDENTIAL_FILE_H
#define GATE_CREDENTIAL_FILE_H

#include "gate/credential/credential.h"

/* Holds its secret and reads the file, which may be unusable for now. 0 or FAIL_MEMORY. */
[[nodiscard]] int credential_file_open(struct credential *credential);

/* Rereads the files of the gateway and its projects until the control loop ends. */
void credential_files_watch(struct gate *gate);

#endif
