module apexkv

go 1.27
