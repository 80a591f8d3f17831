// Writes with a transport of its own. See line_client.py.
package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

func write(url string, timeout time.Duration) ([]byte, error) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment}
	request, _ := http.NewRequest("POST", url, strings.NewReader(`{"amount":1}`))
	request.Header.Set("Authorization", "Bearer test")
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Transport: transport, Timeout: timeout}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

func main() {
	var name, url string
	var seconds float64
	for {
		if _, err := fmt.Scan(&name, &url, &seconds); err != nil {
			return
		}
		if body, err := write(url, time.Duration(seconds*float64(time.Second))); err != nil {
			fmt.Println("failed:", err)
		} else {
			fmt.Println(string(body))
		}
	}
}
