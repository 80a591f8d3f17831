/* The starts of the notes of attempts. They are stored, so they never change. */
#ifndef GATE_VIEW_ATTEMPT_NOTE_H
#define GATE_VIEW_ATTEMPT_NOTE_H

#define NOTE_REFUSED	  "rejected with "		   /* a problem's slug follows */
#define NOTE_DIFFERS	  NOTE_REFUSED "request-differs: " /* this and the next: names follow */
#define NOTE_TOLERATED	  "may_differ covered "
#define NOTE_OTHER_FIELDS "other fields differed, and were discarded" /* in version 1 */
#define NOTE_FOREIGN	  "another caller was " NOTE_REFUSED /* only operators see this attempt */

/* Stands for those names if the stored write has no digests of its fields. */
#define VERSION_1_FIELDS "fields that its version 1 key ignores"

#endif
