/*
 * Project Wycheproof's cases for the JWT algorithms that the gateway accepts.
 *
 * Every key goes through jwks_read(). JSON Web cases then go through jwt_verify(). The others sign
 * arbitrary bytes, which no token can carry, so they go through signature_verify().
 *
 * The cases are not part of this repository: see public_vectors.h.
 */
#include "../public_vectors.h"
#include "auth/jwt.h"
#include "auth/signature.h"
#include "auth_test.h"
#include "base/err.h"
#include "tokens.h"
#include "json/json.h"

#include <glob.h>

enum { FILE_MAX = 4 << 20, MEMORY_MAX = 64 << 20, NAME_SIZE = 8 };

static char directory[PUBLIC_VECTORS_PATH_MAX];
static struct arena mem; /* of the current file */
static struct buf jwks_text;
static const char *file_name;
static struct tally {
	size_t accepted, rejected, wrong;
} tally;

/* Cases with another verdict under the rules of JWT than Wycheproof's own. */
static const struct {
	const char *file_name;
	int id;
	bool is_accepted;
} exceptions[] = {
	/* The salt was changed from 0 to 32 bytes, which is correct for PS256. */
	{"rsa_pss_2048_sha256_mgf1_0_test.json", 69, true},
	{"rsa_pss_2048_sha256_mgf1_0_params_test.json", 69, true},
	/* The payload is empty, and a JWT needs claims. */
	{"json_web_signature_test.json", 259, false},
	{"json_web_signature_test.json", 264, false},
	{"json_web_signature_test.json", 268, false},
	{"json_web_signature_test.json", 272, false},
	{"json_web_signature_test.json", 320, false},
	{"json_web_signature_test.json", 325, false},
	/* The key is restricted to PS256, and the token uses PS384. */
	{"json_web_signature_test.json", 346, false},
	{"json_web_signature_test.json", 350, false},
	/* The key is restricted to "ES521", which is not an algorithm. */
	{"json_web_signature_test.json", 347, false},
	{"json_web_signature_test.json", 351, false},
};

/* Empty if there is no string at the pointer. */
static struct str text_at(const struct json_value *value, const char *pointer)
{
	value = json_at(value, str_from(pointer));
	return value && value->type == JSON_STRING ? value->string : STR("");
}

static bool has_text(const struct json_value *value, const char *pointer, const char *text)
{
	return str_equal(text_at(value, pointer), str_from(text));
}

static int64_t number_at(const struct json_value *value, const char *pointer)
{
	int64_t number = 0;

	value = json_at(value, str_from(pointer));
	assert_true(value && json_number_to_i64(&value->number, &number));
	return number;
}

static struct str bytes_at(const struct json_value *value, const char *pointer)
{
	struct str hex = text_at(value, pointer);
	char *bytes = arena_alloc(&mem, hex.len / 2 + 1);

	assert_true(bytes && hex_read(hex, (uint8_t *)bytes, hex.len / 2));
	return str_of(bytes, hex.len / 2);
}

static void record(const struct json_value *test, bool is_accepted, bool is_expected)
{
	int id = (int)number_at(test, "/tcId");
	struct str comment = text_at(test, "/comment");

	for (size_t i = 0; i < sizeof(exceptions) / sizeof(exceptions[0]); i++) {
		if (exceptions[i].id == id && strcmp(exceptions[i].file_name, file_name) == 0)
			is_expected = exceptions[i].is_accepted;
	}
	tally.accepted += is_accepted;
	tally.rejected += !is_accepted;
	if (is_accepted == is_expected)
		return;
	tally.wrong++;
	print_error("%s, case %d (%.*s): wrongly %s\n", file_name, id, (int)comment.len, comment.at,
		    is_accepted ? "accepted" : "rejected");
}

/* NULL if the set has no usable key. */
static struct jwks *read_jwks(void)
{
	char why[JWKS_WHY_MAX];
	struct jwks *set = NULL;

	if (jwks_read(buf_str(&jwks_text), &set, why) != 0)
		assert_non_null(strstr(why, "none of its"));
	return set;
}

static void put_member(const char *name, struct str bytes)
{
	buf_printf(&jwks_text, ",\"%s\":\"", name);
	base64url_put(bytes, &jwks_text);
	buf_append_byte(&jwks_text, '"');
}

/* Many groups have no JWK, so build one from the numbers. */
static struct jwks *read_raw_key(const struct json_value *group, enum jwks_type type)
{
	static const char *const curves[] = {
		[JWKS_P256] = "P-256", [JWKS_P384] = "P-384", [JWKS_P521] = "P-521"};
	const struct json_value *key = json_member(group, STR("publicKey"));

	if (!key)
		key = json_member(group, STR("privateKey"));
	buf_clear(&jwks_text);
	if (type == JWKS_RSA) {
		buf_printf(&jwks_text, "{\"keys\":[{\"kty\":\"RSA\"");
		put_member("n", bytes_at(key, "/modulus"));
		put_member("e", bytes_at(key, "/publicExponent"));
	} else if (type == JWKS_ED25519) {
		buf_printf(&jwks_text, "{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\"");
		put_member("x", bytes_at(key, "/pk"));
	} else {
		struct str point = str_from_index(bytes_at(key, "/uncompressed"), 1);

		buf_printf(&jwks_text, "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"%s\"", curves[type]);
		put_member("x", str_of(point.at, point.len / 2));
		put_member("y", str_from_index(point, point.len / 2));
	}
	buf_printf(&jwks_text, "}]}");
	return read_jwks();
}

/* NULL if JWS has no algorithm with the group's hash. */
static const struct jwks_algorithm *find_algorithm(const struct json_value *group, int *out_bits)
{
	struct str type = text_at(group, "/type");
	const char *family = str_starts_with(type, STR("Ecdsa"))       ? "ES"
			     : str_starts_with(type, STR("RsassaPss")) ? "PS"
								       : "RS";
	char name[NAME_SIZE];

	if (str_starts_with(type, STR("Eddsa")))
		return jwks_algorithm(STR("EdDSA"));
	*out_bits = has_text(group, "/sha", "SHA-256")	 ? 256
		    : has_text(group, "/sha", "SHA-384") ? 384
		    : has_text(group, "/sha", "SHA-512") ? 512
							 : 0;
	snprintf(name, sizeof(name), "%s%d", family, *out_bits);
	return jwks_algorithm(str_from(name));
}

/* RFC 7518 § 3.3 to 3.5 forbid short RSA keys, DER, and other PSS salt lengths and MGF hashes. */
static bool is_allowed_in_jws(const struct json_value *group,
			      const struct jwks_algorithm *algorithm, int hash_bits)
{
	if (algorithm->type != JWKS_RSA)
		return !has_text(group, "/type", "EcdsaVerify");
	if (algorithm->is_pss && (number_at(group, "/sLen") != hash_bits / 8 ||
				  !str_equal(text_at(group, "/mgfSha"), text_at(group, "/sha"))))
		return false;
	return number_at(group, "/keySize") >= 2048;
}

static void check_signatures(const struct json_value *group, const struct json_value *tests)
{
	int hash_bits = 0;
	const struct jwks_algorithm *algorithm = find_algorithm(group, &hash_bits);
	const struct jwks_key *key = NULL;
	struct jwks *set;

	if (!algorithm)
		return;
	set = read_raw_key(group, algorithm->type);
	if (set)
		assert_int_equal(jwks_pick(set, STR(""), algorithm, &key), 0);
	for (size_t i = 0; i < tests->array.count; i++) {
		const struct json_value *test = tests->array.items[i];
		struct str message = bytes_at(test, "/msg"), signature = bytes_at(test, "/sig");
		/* Of the "acceptable" cases, a small exponent passes and a missing NULL does not.
		 */
		bool is_valid = !has_text(test, "/result", "invalid") &&
				!has_text(test, "/flags/0", "MissingNull");

		record(test, key && signature_verify(key, algorithm, message, signature),
		       is_valid && is_allowed_in_jws(group, algorithm, hash_bits));
	}
	jwks_drop(set);
}

/* No payload is a set of claims. Claims are read only after the signature has been verified. */
static bool reaches_claims(const struct jwks *set, struct str token)
{
	const struct jwt_rules rules = {STR("issuer"), STR("audience"), STR("org"), STR("sub")};
	struct jwt_claims claims;
	const char *why = "";

	assert_true(jwt_verify(set, &rules, token, 0, &mem, &claims, &why) > 0);
	return strstr(why, "claims cannot be read") || strstr(why, "(exp)");
}

/* A group without a public key uses HMAC, which is always rejected. */
static void check_tokens(const struct json_value *group, const struct json_value *tests)
{
	const struct json_value *public_key = json_member(group, STR("public"));
	const struct json_value *key = public_key ? public_key : json_member(group, STR("private"));
	bool is_set = json_member(key, STR("keys")) != NULL;
	struct jwks *set;

	buf_clear(&jwks_text);
	buf_append_str(&jwks_text, is_set ? STR("") : STR("{\"keys\":["));
	assert_int_equal(json_canonical(key, &mem, &jwks_text), 0);
	buf_append_str(&jwks_text, is_set ? STR("") : STR("]}"));
	set = read_jwks();
	for (size_t i = 0; i < tests->array.count; i++) {
		const struct json_value *test = tests->array.items[i];

		if (json_member(test, STR("jws")))
			record(test, set && reaches_claims(set, text_at(test, "/jws")),
			       public_key && has_text(test, "/result", "valid"));
	}
	jwks_drop(set);
}

static void check_file(const char *path)
{
	char *text = arena_alloc(&mem, FILE_MAX);
	FILE *file = fopen(path, "rb");
	struct json_value *root, *groups;
	struct json_error error;
	size_t len;

	require(text && file);
	len = fread(text, 1, FILE_MAX, file);
	fclose(file);
	file_name = strrchr(path, '/') + 1;
	if (json_read(str_of(text, len), &json_limits_default, &mem, &root, &error) != 0)
		fail_msg("%s cannot be parsed", path);
	groups = json_member(root, STR("testGroups"));
	for (size_t i = 0; i < groups->array.count; i++) {
		const struct json_value *group = groups->array.items[i];

		if (json_member(group, STR("private")))
			check_tokens(group, json_member(group, STR("tests")));
		else
			check_signatures(group, json_member(group, STR("tests")));
	}
	arena_fini(&mem);
}

/* The minimum keeps a missing file or a changed format from passing unnoticed. */
static void check_files(const char *names, size_t cases_min)
{
	char pattern[2 * PUBLIC_VECTORS_PATH_MAX];
	glob_t found;

	tally = (struct tally){0};
	snprintf(pattern, sizeof(pattern), "%s/%s_test.json", directory, names);
	assert_int_equal(glob(pattern, GLOB_BRACE, NULL, &found), 0);
	for (size_t i = 0; i < found.gl_pathc; i++)
		check_file(found.gl_pathv[i]);
	globfree(&found);
	print_message("%zu accepted, %zu rejected\n", tally.accepted, tally.rejected);
	assert_int_equal(tally.wrong, 0);
	assert_true(tally.accepted + tally.rejected >= cases_min);
}

static void test_ecdsa(void **state)
{
	check_files("ecdsa_secp{256r1_sha256,384r1_sha384,521r1_sha512}_p1363", 860);
}

static void test_ecdsa_in_der(void **state)
{
	check_files("ecdsa_secp{256r1_sha256,384r1_sha384,521r1_sha512}", 1530);
}

static void test_rsa_pkcs1(void **state)
{
	check_files("rsa_{signature_*_sha{256,384,512},pkcs1_*_sig_gen}", 3224);
}

static void test_rsa_pss(void **state)
{
	check_files("rsa_pss_{*_sha{256,384,512}_mgf1,misc}*", 2206);
}

static void test_ed25519(void **state)
{
	check_files("ed25519", 151);
}

static void test_json_web(void **state)
{
	check_files("json_web_{signature,key,crypto}", 476);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ecdsa),	  cmocka_unit_test(test_ecdsa_in_der),
		cmocka_unit_test(test_rsa_pkcs1), cmocka_unit_test(test_rsa_pss),
		cmocka_unit_test(test_ed25519),	  cmocka_unit_test(test_json_web),
	};
	int failures;

	if (!public_vectors_find("wycheproof/testvectors_v1", directory))
		return PUBLIC_VECTORS_SKIPPED;
	arena_init(&mem, MEMORY_MAX);
	buf_init(&jwks_text, JWKS_BYTES_MAX);
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	buf_fini(&jwks_text);
	return failures;
}
