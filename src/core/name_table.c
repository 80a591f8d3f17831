/* The words of the name classifier, in the format of name_words.h. */
#include "core/name_table.h"

const struct name_table name_table = {
	/* Operations that read (name_read.c). */
	.reads = "get list describe search",
	/* Of those, the ones that are never nouns. */
	.never_nouns = "get describe",
	/* These write wherever they stand. `get_next_job` may take a job off a queue. */
	.writes = "abort accept ack acknowledge acquire activate add adjust advance allocate alter "
		  "amend announce append apply approve assign attach authorize bind bump buy "
		  "cancel claim clear clone close confirm consume convert copy create decline decr "
		  "decrement deduct del delete deliver dequeue destroy detach disable discard "
		  "dismiss dispatch donate drain drop duplicate edit empty enable enqueue enroll "
		  "erase escalate evict exec execute expire extend flush follow forward generate "
		  "give incr increment init initiate insert install invalidate invoke join kick "
		  "kill leave lock make mark migrate mint modify move mute new next notify optin "
		  "optout overwrite pay persist place pop populate prepend promote prune publish "
		  "purge put reindex reject remove rename renew replace reserve reset resolve "
		  "restore resume revert revoke rm rotate sale save sell send shuffle signup spawn "
		  "start stop submit subscribe suspend take terminate toggle trim truncate update "
		  "upsert wipe withdraw write",
	/* These write too, unless they are the object, as in `get_post`. */
	.writes_or_nouns = "allow archive auction ban block broadcast capture change charge clean "
			   "complete deny deploy do end export fill finish flag fork grant import "
			   "invite launch like link load mail mailing manage merge open patch "
			   "pause pin post print provision purchase push refresh refund register "
			   "reply report retry run saved schedule set share ship sign sort star "
			   "swap switch sync track transfer trigger tweet upload vote wait watch",
	/* A word after one of these is an object, as in `hop_on_list`. */
	.particles = "to into onto from on off in out as of for with a an the my",
	.conjunctions = "and or then",
	/* A POST to /price-list creates one. */
	.kinds_of_list =
		"*ing *ed access black check contact custom distribution do email grocery guest "
		"pick play price safe short smart static suppression task todo white wish",
	/* Any other word before "status" may be a verb that is missing above. */
	.subjects =
		"*ment *tion *sion *ing *ity instance *ence account agent api app auth backup "
		"batch branch browser build cache call case check ci cluster connector container "
		"database db delivery deploy device domain download email export file flight git "
		"health host import index invoice issue job message model network node order "
		"package payout pipeline pod pr process project query queue refund release repo "
		"repository request review run scan server service session site stack sync system "
		"task test ticket transfer upload user vm worker workflow",

	/* What other tools do (tool_name.c). Each word also matches its plural. */
	.session_namespaces = "mcp db database sql sqlite mysql postgres postgresql pg mongo "
			      "mongodb redis shell terminal tmux process web page tab mouse "
			      "keyboard screen performance devtools mobile computer desktop ui",
	/* Digits separate words, so v2, k8s and s3 leave single letters. */
	.service_namespaces =
		"api rest http v fs file filesystem directory memory git github gh gitlab gitea "
		"bitbucket jira confluence linear notion slack asana trello airtable google drive "
		"sheet calendar docker kubectl kubernetes k aws s batch bulk force",
	.browsers = "browser playwright puppeteer selenium chrome",
	.git_verbs = "add am apply bisect blame branch checkout cherry clean clone commit config "
		     "diff fetch init log merge mv pull rebase reflog remote reset restore revert "
		     "rm show stage stash status submodule switch tag unstage worktree",
	.read_verbs = "get read find fetch retrieve describe inspect explain grep glob",
	/* These are nouns in names such as `list_add_item`. */
	.read_nouns = "list search query select show view lookup count diff status",
	.other_verbs = "send publish push pay sell sale buy share subscribe invite notify "
		       "broadcast dispatch deploy withdraw",
	.state_verbs = "set unset update delete remove clear enable disable rename",
	.session_verbs = "click dblclick hover scroll drag navigate goto emulate screenshot bash "
			 "zsh powershell",
	/*
	 * These have other meanings, as in `swipe_card`. They stand alone or have a known object.
	 */
	.gestures = "tap fill type press swipe reload resize focus wait sh cd",
	.gesture_objects = "form field input key button text element selector link screen app "
			   "coordinate up down left right enter load navigation",
	.movable_objects = "page folder document note issue ticket task card item email message "
			   "event label list status setting",
	.general_verbs = "run execute exec eval evaluate start stop restart kill terminate "
			 "interact take open close handle switch go next previous",
	.session_objects =
		"sql query statement command cmd shell bash terminal script code python javascript "
		"js cell test lint linter check process session search page tab window dialog url "
		"screenshot snapshot trace back forward expression",
	/* These may stand alone, as in a shell server's only tool. */
	.bare_names = "run execute exec eval evaluate terminate shell terminal sql python repl",
	.editing_words =
		"edit editor move replace patch diff modify change alter amend revise mutate tweak "
		"overwrite rewrite refactor fix format reformat indent sort reorder organize swap "
		"flip rotate resize crop convert transform trim truncate clean prune toggle mark "
		"pin unpin switch configure activate deactivate close reopen undo redo revert "
		"reset restore refresh recalculate reindex build rebuild compile lint test lock "
		"unlock archive unarchive",
	/* These create something, but elsewhere in a name they are nouns, as in `update_record`. */
	.filing_verbs = "record log request report open issue store",
	.fillers = "with in a the at on by for to",
	.relative_words = "last first next oldest newest latest random",
	.creating_verbs = "create add insert append prepend new post submit upload import clone "
			  "copy duplicate fork generate register schedule increment decrement make "
			  "enqueue spawn provision reserve enroll join signup",
	.paying_words = "pay paid payment payout payroll charge refund transfer withdraw "
			"withdrawal deposit purchase buy sell trade wire mint donate donation bid "
			"money fund liquidity",
	.sending_words = "send push publish deploy deployment release pipeline workflow trigger "
			 "dispatch notify notification email mail sms tweet reply invite broadcast "
			 "call order book booking reminder timer alarm",
	.billing_words = "checkout invoice bill billing subscription credit debit balance wallet "
			 "transaction",
	/*
	 * These are verbs even as the last word after an unknown one, unlike "update" or "click".
	 */
	.final_verbs = "delete remove unset enable disable rename exec execute terminate navigate "
		       "find fetch retrieve inspect",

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
