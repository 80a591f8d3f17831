/*
 * Preloaded to replace the system's CA bundle with one_root.pem, which has signed nothing.
 *
 * A run copies that bundle for its gateway and for every client. Parsing the public CAs takes each
 * of them longer than the rest of a typical test.
 */
#include <curl/curl.h>
#include <dlfcn.h>
#include <pthread.h>

static curl_version_info_data changed;

static void copy_from_libcurl(void)
{
	curl_version_info_data *(*real)(CURLversion);

	*(void **)&real = dlsym(RTLD_NEXT, "curl_version_info");
	changed = *real(CURLVERSION_NOW);
	changed.cainfo = BUNDLE;
}

curl_version_info_data *curl_version_info(CURLversion version)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, copy_from_libcurl);
	return &changed;
}
