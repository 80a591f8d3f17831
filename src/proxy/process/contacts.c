/* A bounded set of hosts (see contacts.h). */
#include "proxy/process/contacts.h"

void contacts_add(struct contacts *contacts, const struct host *host)
{
	struct host listed = *host;
	size_t i = 0;

	if (listed.port == 80 || listed.port == 443)
		listed.port = 0;
	pthread_mutex_lock(&contacts->lock);
	while (i < contacts->count && !host_equal(&contacts->hosts[i], &listed))
		i++;
	if (i == CONTACTS_MAX)
		contacts->has_more = true;
	else if (i == contacts->count)
		contacts->hosts[contacts->count++] = listed;
	pthread_mutex_unlock(&contacts->lock);
}
