/* The words of the name classifier, in the format of name_words.h. */
#include "core/name_table.h"

const struct name_table name_table = {
	/*
	 * Secrets and credentials (name_secret.c). No name may stop being a secret: a journal
	 * entry whose URL it redacted would no longer be found.
	 */
	.secret_endings = "otp totp otpcode pin pincode pw ssn *cvc *cvv *cardnumber *securitycode "
			  "*accesscode *authcode *authorizationcode *codeverifier *assertion "
			  "*accesstoken *authtoken *refreshtoken *apikey *secret",
	.credential_words = "*cookie cookies *cvc *cvv otp totp pin pw ssn assertion sig sign "
			    "signature hmac dpop",
	.credential_parts = "password secret",
	/* A CSRF token is left out of stored digests, so `csrf_enabled` must not be one. */
	.csrf_endings = "*csrf *xsrf *csrftoken *xsrftoken *csrfmiddlewaretoken *csrfkey *csrfname "
			"*csrfvalue *csrfpreventiontoken *csrftestname *authenticitytoken "
			"*requestverificationtoken *antiforgery *antiforgerytoken *wpnonce "
			"*jenkinscrumb *xrequestdigest",

	/* Frozen: stored accounts are derived from these. */
	.token_words = "*token *secret *password *passwd *pwd *passphrase *passcode *bearer wsse",
	.password_endings = "pat pass",
	.auth_words = "*apikey *accesskey *authkey *jwt *auth *authorization *authentication "
		      "authenticate *session",
	.key_words = "*key *credential *credentials",
	.not_account_words = "idempot* dedup* csrf* xsrf* fencing* counterfoil",
	.not_account_names = "Proxy-Authorization Proxy-Authenticate Sec-WebSocket-Key",
	/*
	 * Keys and tokens that are data, unless the name is like api_page_token. Each is spelled
	 * out, since a prefix such as page* would also match the vendor in X-PagerDuty-Token.
	 */
	.data_endings = "pagetoken nexttoken nextpagetoken *continuationtoken synctoken "
			"nextsynctoken pagekey nextkey *partitionkey cachekey issuekey sortkey "
			"objectkey orderkey itemkey rowkey nextrowkey lookupkey",
	.access_words = "api* access* auth authtoken",
	.signature_words = "sig sign signature hmac",

	/* Frozen: stored header digests and the journal's marks cover these. */
	.password_words = "*password *passwd *pwd *passphrase *passcode *bearer wsse",
	.paging_words = "page next sync",
	.paging_parts = "clienttoken continuation idempot pagetoken nexttoken synctoken",
	.token_endings =
		"*accesskey *apikey *appkey *auth *authentication *authkey *authorization "
		"*credential *credentials *hmac *jwt *passphrase *passwd *password *privatekey "
		"*secret *secretkey *session *sig *signature *subscriptionkey *token",
	.marked_parts = "% auth credential hmac jwt key passw secret session sig token",
	/* In a body, a ticket or a login is data. */
	.credential_header_endings = "sid *ticket accesscode authcode pin otp clientcert",
	.credential_cookie_words = "*sess sess* *sessid *sid login logged remember*",
	/* Headers and cookies that accompany a CSRF token, such as X-CSRF-Protection. */
	.csrf_words = "*csrf *csrftoken csrf* xsrf* antiforgery *verificationtoken",
};
