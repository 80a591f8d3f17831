/* Finds the settings of an operation among those of the projects (see project.h). */
#include "gate/project.h"

#include "config/project.h"
#include "gate/adoption.h"

const struct settings *gate_settings_of(const struct gate *gate,
					const struct store_operation *operation)
{
	const struct settings *best = gate_settings(gate);
	enum project_fit best_fit = settings_fit(best, true, operation->upstream);

	for (const struct list *link = gate->projects.next; link != &gate->projects;
	     link = link->next) {
		const struct settings *settings =
			list_entry(link, struct project, link)->hold->settings;
		enum project_fit fit = settings_fit(settings, false, operation->upstream);

		if (fit >= best_fit) {
			best = settings;
			best_fit = fit;
		}
	}
	if (best_fit == PROJECT_FOREIGN &&
	    adoption_upstream(gate, gate_settings(gate), operation->upstream))
		return gate_settings(gate);
	return best_fit == PROJECT_FOREIGN ? gate->no_settings : best;
}

const struct settings *gate_next_settings(const struct gate *gate, const struct settings *previous)
{
	const struct settings *last = gate_settings(gate);

	if (!previous)
		return last;
	for (const struct list *link = gate->projects.next; link != &gate->projects;
	     link = link->next) {
		const struct settings *settings =
			list_entry(link, struct project, link)->hold->settings;

		if (last == previous)
			return settings;
		last = settings;
	}
	return NULL;
}

int64_t gate_tombstones_ms(const struct gate *gate)
{
	const struct settings *settings = NULL;
	int64_t ms = 0;

	while ((settings = gate_next_settings(gate, settings))) {
		if (settings->tokens.tombstones_ms > ms)
			ms = settings->tokens.tombstones_ms;
	}
	return ms;
}
