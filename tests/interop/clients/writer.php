<?php
// Writes with the curl extension or with streams. See line_client.py.
const BODY = '{"amount":1}';
const HEADERS = ['Authorization: Bearer test', 'Content-Type: application/json'];

function with_curl($url, $seconds) {
    $curl = curl_init($url);
    curl_setopt_array($curl, [CURLOPT_POSTFIELDS => BODY, CURLOPT_HTTPHEADER => HEADERS,
                              CURLOPT_RETURNTRANSFER => true, CURLOPT_TIMEOUT_MS => 1000 * $seconds]);
    return curl_exec($curl) ?: 'failed: ' . curl_error($curl);
}

function with_streams($url, $seconds) {
    $http = ['method' => 'POST', 'content' => BODY, 'header' => HEADERS, 'timeout' => $seconds];
    if ($proxy = parse_url(getenv('HTTPS_PROXY')) and isset($proxy['pass'])) {
        $http['proxy'] = "tcp://$proxy[host]:$proxy[port]";
        $http['header'][] = 'Proxy-Authorization: Basic ' . base64_encode("$proxy[user]:$proxy[pass]");
    }
    return @file_get_contents($url, false, stream_context_create(['http' => $http]))
        ?: 'failed: ' . strtr(error_get_last()['message'] ?? '', "\r\n", '  ');
}

while ($words = fscanf(STDIN, '%s %s %f'))
    echo ('with_' . $words[0])($words[1], $words[2]), "\n";
